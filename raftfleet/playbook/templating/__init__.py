"""Ansible-style templating: sandboxed Jinja with strict undefined values and native types.

Variables are templated lazily, when they are used. Jinja itself is only imported when the first
template is evaluated.
"""

from __future__ import annotations

from .conditions import expression, first_false, holds
from .errors import TemplatingError
from .scope import Scope, run_lookup, undefined
from .template_file import TemplateFile
from .values import OMIT, Omit, has_template, is_text_template, trust_as_template

__all__ = [
    "OMIT",
    "Omit",
    "Scope",
    "TemplateFile",
    "TemplatingError",
    "expression",
    "first_false",
    "has_template",
    "holds",
    "is_text_template",
    "run_lookup",
    "trust_as_template",
    "undefined",
]
