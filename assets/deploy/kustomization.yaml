# Adds the certificates to kubernetes.yaml, which has the commands. A renewal restarts the pods one at a time.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
resources: [kubernetes.yaml]
secretGenerator:
  - name: epaxos-certs
    files:
      - certs/ca.pem
      - certs/operator.pem
      - certs/operator.key
      - epaxos-0.pem=certs/replica-0.pem
      - epaxos-0.key=certs/replica-0.key
      - epaxos-1.pem=certs/replica-1.pem
      - epaxos-1.key=certs/replica-1.key
      - epaxos-2.pem=certs/replica-2.pem
      - epaxos-2.key=certs/replica-2.key
      - epaxos-3.pem=certs/replica-3.pem
      - epaxos-3.key=certs/replica-3.key
      - epaxos-4.pem=certs/replica-4.pem
      - epaxos-4.key=certs/replica-4.key
