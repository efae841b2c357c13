"""The parsing and arithmetic of audit facts and rules, with one module per product.

An expression in an audit file calls the functions in a module's `__all__` as `Module.name(...)`.
`function: module.name` calls one with the facts after which its parameters are named. A function
raises `UnknownFactError` for a response that it cannot use. Any other exception is an internal error.
"""
