# Zensical's settings. manual.py adds the navigation and the addresses.
# We leave out repo_url, because with it every page would ask GitHub's API for the number of stars.
site_name: aggrun
site_description: Windowed aggregation for Kafka
docs_dir: markdown
site_dir: html
extra_css: [style.css]

validation:
  invalid_links: true
  invalid_link_anchors: true

theme:
  font: false # Use the reader's own fonts instead of loading them from Google.
  logo: logo.svg
  favicon: logo.svg
  features:
    - content.code.copy
    - navigation.footer
    - navigation.path
    - search.highlight
  palette:
    - media: "(prefers-color-scheme: light)"
      scheme: default
      toggle: {icon: lucide/sun, name: Switch to dark mode}
    - media: "(prefers-color-scheme: dark)"
      scheme: slate
      toggle: {icon: lucide/moon, name: Switch to light mode}

# Enable only syntax that GitHub renders too.
markdown_extensions:
  - tables
  - sane_lists
  - pymdownx.highlight
  - pymdownx.magiclink
  - pymdownx.superfences
  - toc: {permalink: true, toc_depth: 3}
  - like_github
