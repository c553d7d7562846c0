name: CI

on:
  push:
    branches: [main]
    tags: ["v*"]
  pull_request:
  schedule:
    - cron: "17 3 * * *"

permissions:
  contents: read

jobs:
  # Every change runs the gate. The nightly run and a release also run every part of ".ci/run full".
  plan:
    runs-on: ubuntu-latest
    timeout-minutes: 5
    outputs:
      checks: ${{ steps.list.outputs.checks }}
    steps:
      - uses: actions/checkout@v7
      - id: list
        env:
          IS_FULL: ${{ github.event_name == 'schedule' || startsWith(github.ref, 'refs/tags/v') }}
        run: |
          parts=
          [ "$IS_FULL" = false ] || parts=$(.ci/run parts)
          echo "checks=$(jq -cn --arg parts "$parts" '["gate"] + ($parts | split("\n"))')" >>"$GITHUB_OUTPUT"

  test:
    needs: plan
    strategy:
      fail-fast: false
      matrix:
        check: ${{ fromJSON(needs.plan.outputs.checks) }}
    # The Kubernetes node needs cgroup v1. Set the variable to the label of such a runner, or those parts fail.
    runs-on: ${{ startsWith(matrix.check, 'kubernetes-') && vars.KUBERNETES_RUNNER || 'ubuntu-latest' }}
    timeout-minutes: ${{ matrix.check == 'rounds' && 330 || 90 }}
    # .ci/run needs root and Debian's packages. It mounts file systems and runs podman, whose storage in /tmp cannot be an overlay.
    container:
      image: debian:trixie
      options: --privileged --init
      volumes: [/tmp]
    steps:
      - run: apt-get update -q && apt-get install -y -q --no-install-recommends ca-certificates curl git jq libatomic1 libicu76 procps
      - uses: actions/checkout@v7
        with:
          fetch-depth: 0   # the upgrade test builds the previous release from its commit
      - run: git config --global --add safe.directory "$GITHUB_WORKSPACE"
      - uses: actions/setup-dotnet@v6
        id: dotnet
        with:
          global-json-file: global.json
      - uses: actions/setup-node@v7
        with:
          node-version: 26
      # .ci/run installs Kubernetes, Helm and actionlint with it.
      - uses: mamba-org/setup-micromamba@v3
        with:
          init-shell: none
      # The build of the previous release, and native images of the NuGet packages.
      - uses: actions/cache@v6
        with:
          path: ~/.cache/opsync
          key: ci-${{ steps.dotnet.outputs.dotnet-version }}-${{ hashFiles('src/Cli/packages.lock.json', 'src/Cli/*.csproj', 'Directory.Build.*', 'deploy/releases.txt') }}
          restore-keys: ci-
      # The image test uses this machine's /usr as its base image, and expects dotnet in /usr/bin.
      - run: ln -s "$DOTNET_ROOT/dotnet" /usr/bin/dotnet
      - if: matrix.check == 'gate'
        run: .ci/run
      - if: matrix.check != 'gate'
        run: .ci/run full ${{ matrix.check }}

  fuzz:
    if: github.event_name == 'schedule'
    runs-on: ubuntu-latest
    timeout-minutes: 90
    steps:
      - uses: actions/checkout@v7
      - uses: actions/setup-dotnet@v6
        with:
          global-json-file: global.json
      - run: .ci/fuzz

  # Builds the archives, the .NET tool and the image. The checksums are not signed: the repository holds no key.
  release:
    if: startsWith(github.ref, 'refs/tags/v')
    needs: test
    runs-on: ubuntu-latest
    timeout-minutes: 60
    steps:
      - uses: actions/checkout@v7
      - uses: actions/setup-dotnet@v6
        with:
          global-json-file: global.json
      - run: deploy/release.sh
      - uses: actions/upload-artifact@v7
        with:
          name: opsync-${{ github.ref_name }}
          path: artifacts/release
