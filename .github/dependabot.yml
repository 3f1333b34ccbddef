# See maintainers/releasing.md.
version: 2
updates:
  # The pinned Node.js. Dependabot reads neither a `file:` dependency from the root nor the Dockerfile's ARG, so it changes only
  # tools/node/package.json. Run `npm run update:node` on its branch, which updates the lock file, the Dockerfile and the checksums.
  - package-ecosystem: npm
    directory: /tools/node
    schedule:
      interval: daily
    # By default, Dependabot waits three days before it offers a version, even a security release.
    cooldown:
      default-days: 3
      exclude: ["*"]
    groups:
      node:
        patterns: ["*"]
    ignore:
      - dependency-name: "*"
        update-types: [version-update:semver-major]

  - package-ecosystem: npm
    directories: [/, /sdks/node, /clients/node]
    schedule:
      interval: weekly
    cooldown:
      default-days: 7
    groups:
      npm:
        update-types: [minor, patch]
    ignore:
      # Newer types would offer APIs that the oldest supported Node.js lacks.
      - dependency-name: "@types/node"
        update-types: [version-update:semver-major, version-update:semver-minor]

  - package-ecosystem: github-actions
    directory: /
    schedule:
      interval: weekly
    cooldown:
      default-days: 7
    groups:
      actions:
        patterns: ["*"]

  - package-ecosystem: cargo
    directory: /sdks/rust
    schedule:
      interval: weekly
    cooldown:
      default-days: 7
    groups:
      rust:
        update-types: [minor, patch]

  - package-ecosystem: pip
    directory: /sdks/python
    schedule:
      interval: weekly
    cooldown:
      default-days: 7
    groups:
      python:
        update-types: [minor, patch]
