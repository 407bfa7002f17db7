# For `make site` and `make site-check`. The navigation follows the headings and links of docs/README.md.
site_name: database-hooks
site_dir: build/site
dev_addr: 127.0.0.1:8000

theme:
  name: material
  font: false  # the system's fonts, instead of a request to Google
  features: [content.code.copy, navigation.footer, navigation.tabs, search.highlight, toc.integrate]
extra_css: [site.css]
extra_javascript: [site.js]

plugins:
  - search:
      # Also split at punctuation, to find the words of a message and the parts of a field's path.
      separator: '[\s\-,.:;=/()\[\]"'']+'
      # With the default of 1000, one word in a heading outranks a whole message.
      fields: {title: {boost: 2}}

markdown_extensions:
  - toc:
      permalink: true
      slugify: !!python/name:docgen.site.github.anchor
  - pymdownx.escapeall
  - pymdownx.highlight:
      extend_pygments_lang: [{name: output, lang: text}]
  - pymdownx.superfences:
      custom_fences:
        - name: mermaid
          class: mermaid
          format: !!python/name:pymdownx.superfences.fence_code_format
  - sane_lists

hooks:
  - docgen/site/github.py
  - docgen/site/navigation.py
  - docgen/site/repository.py
  - docgen/site/search.py

# With --strict, a warning fails the build.
validation:
  absolute_links: warn
  anchors: warn
  unrecognized_links: warn
