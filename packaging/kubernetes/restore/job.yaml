# Restores a backup into the volume of the pod engage-0. Stop all pods first; see "Restore a backup" in
# docs/operating/kubernetes.md. The names match engage.yaml and a Helm release named `engage`.
apiVersion: batch/v1
kind: Job
metadata:
  name: engage-restore
spec:
  backoffLimit: 0
  template:
    # The pod has none of the nodes' labels, so that their Services do not select it.
    spec:
      restartPolicy: Never
      automountServiceAccountToken: false
      enableServiceLinks: false
      # serviceAccountName: engage-backups
      securityContext:
        runAsNonRoot: true
        runAsUser: 7400
        runAsGroup: 7400
        fsGroup: 7400
        fsGroupChangePolicy: OnRootMismatch
        seccompProfile: {type: RuntimeDefault}
      containers:
        - name: restore
          # Use the nodes' image.
          image: engage:0.9.0
          # Name one backup from the output of `engage backup --list`, or a file in /var/lib/engage.
          args: ["restore", "s3://example-backups/engage/NAME.backup", "--set-aside"]
          envFrom:
            - secretRef: {name: engage-s3, optional: true}
          env:
            - {name: ENGAGE_CONFIG, value: /etc/engage/engage.toml}
            - {name: ENGAGE_NODE__NAME, value: engage-0}
            - {name: ENGAGE_CLUSTER__ADVERTISE, value: "engage-0.engage-nodes:7401"}
          resources:
            requests: {cpu: "1", memory: 1Gi}
            limits: {memory: 4Gi}
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: {drop: [ALL]}
          volumeMounts:
            - {name: data, mountPath: /var/lib/engage}
            - {name: config, mountPath: /etc/engage/engage.toml, subPath: engage.toml, readOnly: true}
            - {name: secrets, mountPath: /etc/engage/secrets, readOnly: true}
      volumes:
        - name: data
          persistentVolumeClaim: {claimName: data-engage-0}
        - name: config
          configMap: {name: engage-restore}
        - name: secrets
          secret: {secretName: engage, defaultMode: 0440}
