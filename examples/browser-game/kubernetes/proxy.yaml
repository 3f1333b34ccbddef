# The one public address. It needs the TLS Secret four-tls.
apiVersion: v1
kind: ConfigMap
metadata:
  name: four-proxy
data:
  # nginx does not read the Pod's DNS settings by itself.
  resolver.sh: |
    while read -r key address _; do
      case "$key $address" in
        "nameserver "*:*) servers="$servers [$address]" ;;
        "nameserver "*) servers="$servers $address" ;;
      esac
    done < /etc/resolv.conf
    echo "resolver$servers valid=5s;" > /tmp/resolver.conf
    # nginx would not start with this listener on a kernel without IPv6.
    if [ -e /proc/net/if_inet6 ]; then echo "listen [::]:8443 ssl;"; fi > /tmp/ipv6.conf
  nginx.conf: |
    pid /tmp/nginx.pid;
    error_log stderr;
    # Each player takes two connections.
    worker_rlimit_nofile 20000;
    events { worker_connections 16384; }

    http {
      access_log off;
      client_body_temp_path /tmp/body;
      proxy_temp_path /tmp/proxy;
      fastcgi_temp_path /tmp/fastcgi;
      scgi_temp_path /tmp/scgi;
      uwsgi_temp_path /tmp/uwsgi;

      include /tmp/resolver.conf;

      # With a variable in their path, nginx reads these files for each handshake, so a renewal needs no reload.
      map "" $tls { default /tls; }

      # The rest of the path and the query, still encoded as the player sent them.
      map $request_uri $game_uri {
        "~^/play/[^/?]+/?(?<game_rest>.*)" /$game_rest;
        default /$is_args$args;
      }
      map $http_upgrade $game_connection {
        "" close;
        default upgrade;
      }

      server {
        listen 8443 ssl;
        include /tmp/ipv6.conf;
        ssl_certificate $tls/tls.crt;
        ssl_certificate_key $tls/tls.key;
        ssl_protocols TLSv1.2 TLSv1.3;

        proxy_http_version 1.1;
        proxy_set_header Upgrade $http_upgrade;
        proxy_set_header Connection $game_connection;
        proxy_set_header Host $http_host;
        proxy_set_header X-Forwarded-For $remote_addr;
        proxy_set_header X-Forwarded-Proto $scheme;
        proxy_buffering off; # Otherwise, nginx holds back streamed responses.

        # A visitor chooses only one DNS label, without dots. The Service and the port are fixed.
        location ~ "^/play/(?<game>four-[a-z0-9-]{1,58})(/|$)" {
          proxy_pass http://$game.four.default.svc.cluster.local:7654$game_uri;
          proxy_connect_timeout 3s;
        }

        location / {
          # With a variable, nginx starts even if this Service does not exist yet.
          set $matchmaker four-matchmaker.default.svc.cluster.local;
          proxy_pass http://$matchmaker:8003;
        }
      }
    }
---
apiVersion: v1
kind: Service
metadata:
  name: four-proxy
spec:
  type: LoadBalancer
  externalTrafficPolicy: Local # Otherwise, a node's address replaces the player's.
  selector:
    app: four-proxy
  ports:
    - { port: 443, targetPort: 8443 }
---
apiVersion: apps/v1
kind: Deployment
metadata:
  name: four-proxy
spec:
  replicas: 2
  selector:
    matchLabels:
      app: four-proxy
  template:
    metadata:
      labels:
        app: four-proxy
    spec:
      automountServiceAccountToken: false
      # The image stops nginx with SIGQUIT, which waits for open connections. This is as long as the longest match.
      terminationGracePeriodSeconds: 1830
      containers:
        - name: nginx
          image: docker.io/library/nginx:1.30
          command: [sh, -ec, ". /config/resolver.sh; exec nginx -e stderr -c /config/nginx.conf -g 'daemon off;'"]
          readinessProbe:
            tcpSocket: { port: 8443 }
            periodSeconds: 2
          lifecycle:
            preStop:
              sleep: { seconds: 10 } # New players arrive until the load balancer has dropped the Pod.
          volumeMounts:
            - { name: config, mountPath: /config }
            - { name: tls, mountPath: /tls }
            - { name: tmp, mountPath: /tmp }
          resources:
            requests: { cpu: 50m, memory: 64Mi }
          securityContext:
            runAsNonRoot: true
            runAsUser: 101
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: { drop: [ALL] }
            seccompProfile: { type: RuntimeDefault }
      volumes:
        - name: config
          configMap: { name: four-proxy }
        - name: tls
          secret: { secretName: four-tls }
        - name: tmp
          emptyDir: {}
