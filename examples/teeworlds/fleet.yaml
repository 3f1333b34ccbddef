# Debian's unmodified teeworlds-server on the local cluster. See docs/reference/wrapper.md.
# The image stands for the wrapper: npx stadion images add teeworlds -- node "$PWD/dist/wrap.mjs"
apiVersion: agones.dev/v1
kind: Fleet
metadata:
  name: teeworlds
spec:
  replicas: 2
  template:
    spec:
      ports:
        - name: default
          containerPort: 8303
      launch:
        when: Created # On Kubernetes, this sets PORT.
      template:
        spec:
          containers:
            - name: teeworlds
              image: teeworlds
              command: [node, /wrap.mjs] # On the local cluster, the image's mapping replaces this.
              args:
                - --ready-on-log=server name is
                - --
                - /usr/games/teeworlds-server
                - sv_register 0 # Stay off the public server list.
                - bindaddr 127.0.0.1 # Remove this to accept players from other machines.
                - sv_port $(PORT)
