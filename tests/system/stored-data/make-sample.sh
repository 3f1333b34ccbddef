#!/bin/bash
# Makes the sample of one release, with that release's programs. Needs root. The namespaces keep this machine's paths and name out of it.
#
#     make-sample.sh VERSION BUILT_CHECKOUT NODE
set -euo pipefail
[ $$ -eq 1 ] || exec unshare --mount --net --uts --pid --kill-child --mount-proc "$0" "$@"
version=$1 samples=$(realpath "$(dirname "$0")")/samples
since() { printf '%s\n' "$1" "$version" | sort --version-sort --check=quiet; }
stadion() { node /srv/stadion/dist/stadion.mjs --data-dir /srv/sample/data "$@"; }
retry() { for _ in $(seq 120); do "$@" && return || sleep 0.5; done; return 1; }
api() { curl --silent --fail --insecure --header "Authorization: Bearer $(cat /srv/sample/data/token)" "https://127.0.0.1:6443$1"; }

mount -t tmpfs none /srv
hostname sample
ip link set lo up
mkdir -p /srv/{bin,build,saves,sample,stadion}
cp "$3" /srv/bin/node
cp -r "$2"/{dist,package.json} /srv/stadion
cp "$2"/deploy/helm/stadion/values.yaml /srv/sample
export PATH=/srv/bin:/usr/bin:/bin HOME=/srv
cd /

# The game crashes once its match has a file in /srv/saves.
game='echo listening; until [ -e "/srv/saves/crash-$PORT" ]; do sleep 1; done; echo the game has crashed; exit 3'
node /srv/stadion/dist/stadion.mjs --data-dir /srv/sample/data start --no-quick-start --api-port 6443 --node-cpu 8 &
supervisor=$!
retry stadion get nodes
stadion images add example.com/mapped -- /bin/sleep 1000
# The characters of the annotation were once encoded differently in a revision.
fleet() {
  stadion apply -f - <<END
apiVersion: agones.dev/v1
kind: Fleet
metadata: {name: arena}
spec:
  replicas: 2
  template:
    metadata: {annotations: {note: "<$1> & more"}}
    spec:
      ports: [{name: default, containerPort: 7654}]
      counters: {rooms: {count: 1, capacity: 9007199254740993}}
      lists: {players: {capacity: 4}}
      template: {spec: {containers: [{name: game, image: "us-docker.pkg.dev/agones-images/examples/simple-game-server:0.41"}]}}
END
}
fleet first
retry stadion allocate arena
fleet second
stadion apply -f - <<END
apiVersion: autoscaling.agones.dev/v1
kind: FleetAutoscaler
metadata: {name: arena}
spec: {fleetName: arena, policy: {type: Buffer, buffer: {bufferSize: 1, maxReplicas: 4}}}
END
stadion run --name wrapped --ready-on-log listening -- /bin/sh -c "$game"
crashing=$(stadion allocate wrapped $(since 0.4.0 && echo --match-id crashed) -o json)
touch "/srv/saves/crash-$(jq '(.status // .).ports[0].port' <<<"$crashing")"
since 0.3.0 && stadion token create backend --namespace default >/dev/null
since 0.3.0 && stadion allocate arena --wait 30s --exclusive-key castle --seat ana --hold 10m
since 0.4.0 && stadion run --name launched --reuse $(since 0.5.0 && echo --parameter MAP=harbor) --ready-on-log listening -- /bin/sh -c 'echo listening $MAP; sleep 1000'
since 0.4.0 && stadion allocate launched --wait 50s --match-id running
if since 0.7.0; then
  printf '#!/bin/sh\necho "listening with $(cat map.txt)"\nexec sleep 1000\n' >/srv/build/game.sh
  chmod +x /srv/build/game.sh
  ln -s ../saves /srv/build/saves
  for map in first second; do
    echo "$map" >/srv/build/map.txt
    stadion run --name copied --copy /srv/build --ready-on-log listening -- ./game.sh
  done
fi
if since 0.9.0; then
  for name in live staging; do
    mkdir "/srv/$name"
    stadion apply -f - <<END
apiVersion: agones.dev/v1
kind: Fleet
metadata: {name: $name, annotations: {stadion.dev/local-folder: /srv/$name}}
spec: {replicas: 0, template: {spec: {ports: [{name: default, containerPort: 7654}], template: {spec: {containers: [{name: game, image: "my-game:1", command: [/bin/sleep, "1000"]}]}}}}}
END
  done
fi
if since 0.12.0; then
  # A failed server's files, and a match that has ended on a reused server.
  mkdir /srv/dumping
  printf '#!/bin/sh\necho listening\nuntil [ -e /srv/saves/dump ]; do sleep 1; done\necho memory >core.txt\nrm /srv/saves/dump\nexit 4\n' >/srv/dumping/game.sh
  chmod +x /srv/dumping/game.sh
  stadion run --name dumping --copy /srv/dumping --ready-on-log listening -- ./game.sh
  stadion allocate dumping --match-id dumped
  touch /srv/saves/dump
  stadion run --name reused --reuse --ready-on-log listening -- /bin/sh -c 'trap "exit 0" TERM; echo listening; while sleep 1; do :; done'
  stadion allocate reused --wait 50s --match-id ended
  stadion match end ended --fleet reused
fi
since 0.13.0 && stadion run --name limited --memory 200Mi --parameter MODE=duel --public MODE --ready-on-log listening -- /bin/sh -c 'echo listening; sleep 1000'
sleep 15
rm /srv/saves/*

# While the node agent and its watchdog are suspended, the objects stay as they are for some seconds. Use an idle machine.
kill -STOP $supervisor "$(pgrep --parent $supervisor --full node-agent)"
sleep 3
list() {
  for group in $(api /apis | jq -r '"/api/v1", "/apis/" + .groups[].preferredVersion.groupVersion'); do
    # Usage is measured, not stored.
    case $group in /apis/metrics.k8s.io/*) continue ;; esac
    for kind in $(api "$group" | jq -r '.resources[] | select(.verbs | index("list")) | .name'); do
      case $kind in events | leases | customresourcedefinitions) continue ;; esac
      printf '%s"%s/%s":%s' "${comma-}" "$group" "$kind" "$(api "$group/$kind")"
      comma=,
    done
  done
}
echo "{$(list)}" >/srv/sample/objects.json
kill -KILL $supervisor $(pgrep --parent $supervisor)

cd /srv/sample
for file in data/token data/tls.* $(find data/allocator -type f 2>/dev/null); do echo "not a real $(basename "$file")" >"$file"; done
stadion backup backup.tar.gz
gunzip backup.tar.gz
# The backup has the same database without its log, which is much smaller.
rm -r data/store
tar --extract --file backup.tar --directory data store
find data/node/pods -name "*@shared" -printf "%l\0" | xargs -0 rm -rf
rm -rf data/{allocator,kubeconfig,logs,tls.*,*.sock}
tar --create --sort=name -- * | node -e 'process.stdout.write(zlib.brotliCompressSync(fs.readFileSync(0), { params: { [zlib.constants.BROTLI_PARAM_LGWIN]: 24, [zlib.constants.BROTLI_PARAM_QUALITY]: 9 } }))' >"$samples/$version.tar.br"
