"""Sphinx's settings for the site, which `./run docs` builds.

The source folder is the repository, so the links between README.md, docs/ and examples/ are the
same on GitHub and in the site. MyST reads CommonMark, as GitHub does.
"""

import sys
from pathlib import Path

import spanproof

_HERE = Path(__file__).parent
sys.path[:0] = [str(_HERE), str(_HERE.parent)]

project = "spanproof"
release = spanproof.__version__
extensions = ["myst_parser", "navigation", "python_entries", "search_words"]

root_doc = "docs/README"
source_suffix = {".md": "markdown"}
include_patterns = ["*.md", "docs/**.md", "examples/**.md", "tests/data/README.md"]
exclude_patterns = [".*", "**/node_modules", "benchmarks", "build", "dist", "src"]

myst_heading_anchors = 6
smartquotes = False  # they would turn the -- of an option into a dash
highlight_language = "text"

autodoc_member_order = "bysource"
autodoc_preserve_defaults = True
maximum_signature_line_length = 88
python_use_unqualified_type_names = True
toc_object_entries = False

html_theme = "furo"
html_title = "spanproof"
html_static_path = ["static"]
html_css_files = ["site.css"]
html_extra_path = ["index.html"]
html_search_scorer = str(_HERE / "scorer.js")
html_copy_source = False
html_show_copyright = False
html_show_sphinx = False
html_use_index = False
html_domain_indices = False
