# a rewrite's new namespace selector gives 503 until the sync
files:
  config: {}
  documents:
    - {kind: rewrite, name: use-cache}
steps:
  - {do: tag, image: shop.example.com/tool:latest, build: b2}
  - {do: copy, image: shop.example.com/tool:latest}
  - {do: apply, name: w1, kind: Deployment, containers: [shop.example.com/tool:latest]}
  - {do: deploy}
  - {do: sync}
  - {do: edit, put: [{kind: rewrite, name: use-cache, inShop: by label}]}
  - {do: deploy}
