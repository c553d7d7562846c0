{{- if (.Values.ingress).enabled }}
{{- if not .Values.ingress.hosts }}
  {{- fail "An Ingress without a host name would get the requests for all other sites. Set ingress.hosts." }}
{{- end }}
apiVersion: networking.k8s.io/v1
kind: Ingress
metadata:
  {{- include "opsync.metadata" (list . "" dict) | nindent 2 }}
  {{- with .Values.ingress.annotations }}
  annotations: {{ toJson . }}
  {{- end }}
spec:
  {{- with .Values.ingress.className }}
  ingressClassName: {{ quote . }}
  {{- end }}
  {{- with .Values.ingress.tls }}
  tls: {{ toJson . }}
  {{- end }}
  rules:
    {{- range .Values.ingress.hosts }}
    - host: {{ quote . }}
      http:
        paths:
          - path: /
            pathType: Prefix
            backend:
              service: { name: {{ include "opsync.serviceName" $ }}, port: { name: http } }
    {{- end }}
{{- end }}
