# Deploy any changes to the binary or the configuration, then start every node that is down.
- import_playbook: deploy.yml
- import_playbook: start.yml
