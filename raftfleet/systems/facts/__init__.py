"""Functions that compute audit facts, with one module per product.

An audit file names one as `function: MODULE.NAME`. Its parameters are named after the facts that it needs.
"""
