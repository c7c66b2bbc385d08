name: Swarm

# Searches fresh seeds, because the release check runs only the fixed seeds of its version.
on:
  schedule:
    - cron: '43 2 * * *'
  workflow_dispatch:

permissions:
  contents: read

jobs:
  search:
    runs-on: ubuntu-24.04
    timeout-minutes: 90
    permissions:
      contents: read
      issues: write
    defaults:
      run:
        # Naming the shell sets pipefail.
        shell: bash
    steps:
      - uses: actions/checkout@v4
        with:
          persist-credentials: false
      - uses: actions/setup-node@v4
        with:
          node-version: 26
          cache: npm
      - run: npm ci
      - id: search
        run: node dist/program/cli/drydock.js sim --swarm --minutes 60 | tee swarm.log
      # The next search has other seeds and may pass, so a failure must outlast this run.
      - if: failure() && steps.search.outcome == 'failure'
        name: Open an issue with the failed seeds
        env:
          GH_TOKEN: ${{ github.token }}
        run: |
          {
            echo "Repeat the seeds at commit $GITHUB_SHA, because other code can run them differently."
            echo "The whole report is in $GITHUB_SERVER_URL/$GITHUB_REPOSITORY/actions/runs/$GITHUB_RUN_ID."
            echo
            head -c 50000 swarm.log | sed 's/^/    /'
          } >issue.md
          gh label create swarm --force --description 'A seed that violates a rule'
          gh issue create --label swarm --title "The swarm failed at ${GITHUB_SHA:0:12} on $(date -I)" --body-file issue.md
