{{- $tokens := include "opsync.tokens" . | fromJson -}}
{{- $token := ternary $tokens.operator $tokens.reader (empty ($tokens.reader).secretName) -}}
# Fails if the Service or the token does not work, a source or replica is unreachable, a warning is open, or a sole driver has
# no data source for a missed block.
apiVersion: v1
kind: Pod
metadata:
  {{- include "opsync.metadata" (list . "-test" (dict "app.kubernetes.io/component" "test")) | nindent 2 }}
  annotations:
    helm.sh/hook: test
    helm.sh/hook-delete-policy: before-hook-creation
spec:
  {{- include "opsync.pod" . | nindent 2 }}
  restartPolicy: Never
  containers:
    - name: doctor
      args: [doctor, --gateway, "http://{{ include "opsync.serviceName" . }}:8645"]
      {{- include "opsync.container" . | nindent 6 }}
      env:
        - name: OPSYNC_TOKEN
          valueFrom: { secretKeyRef: { name: {{ quote $token.secretName }}, key: {{ quote $token.key }} } }
      resources:
        requests: { cpu: 50m, memory: 100Mi }
        limits: { memory: 192Mi }
