# Scrapes a drydock cluster. `drydock monitoring export DIRECTORY` writes this file with the addresses of your servers
# and the credentials beside it. A later export replaces only the values marked &servers and &nodes, so you can add
# your own settings. The job names are those of kube-prometheus, which the common dashboards expect.
global:
  scrape_interval: 30s
  evaluation_interval: 30s

rule_files:
  - alerts.yml

scrape_configs:
  # Servers are listed instead of discovered, because a lost server must remain a target.
  - job_name: apiserver
    scheme: https
    params: { component: [apiserver] }
    tls_config: &server-tls
      ca_file: ca.crt
      cert_file: client.crt
      key_file: client.key
    static_configs: &servers
      - targets: [192.0.2.1:6443, 192.0.2.2:6443, 192.0.2.3:6443]

  - job_name: etcd
    scheme: https
    params: { component: [etcd] }
    tls_config: *server-tls
    static_configs: *servers

  - job_name: kube-scheduler
    scheme: https
    params: { component: [kube-scheduler] }
    tls_config: *server-tls
    static_configs: *servers

  - job_name: kube-controller-manager
    scheme: https
    params: { component: [kube-controller-manager] }
    tls_config: *server-tls
    static_configs: *servers

  # Nodes are discovered through every server, so that discovery survives the loss of one.
  - job_name: kubelet
    scheme: https
    params: { component: [kubelet] }
    tls_config: &kubelet-tls
      ca_file: kubelet-ca.crt
      cert_file: client.crt
      key_file: client.key
    kubernetes_sd_configs: &nodes
      - role: node
        api_server: https://192.0.2.1:6443
        tls_config: *server-tls
    relabel_configs: &kubelet-labels
      - &node-label { source_labels: [__meta_kubernetes_node_name], target_label: node }
      - { source_labels: [__metrics_path__], target_label: metrics_path }
      - { target_label: job, replacement: kubelet }

  - job_name: kubelet-cadvisor
    scheme: https
    metrics_path: /metrics/cadvisor
    tls_config: *kubelet-tls
    kubernetes_sd_configs: *nodes
    relabel_configs: *kubelet-labels

  - job_name: kubelet-probes
    scheme: https
    metrics_path: /metrics/probes
    tls_config: *kubelet-tls
    kubernetes_sd_configs: *nodes
    relabel_configs: *kubelet-labels

  - job_name: kube-proxy
    scheme: https
    params: { component: [kube-proxy] }
    tls_config: *kubelet-tls
    kubernetes_sd_configs: *nodes
    relabel_configs: [*node-label]
