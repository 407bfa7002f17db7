# $notice
#
# Warns about the name of an annotation, and about one that has an object recreated. It never
# rejects a request, and the controller checks the values of options. Defaults are spelt out, so
# that GitOps tools see no difference from the stored object.
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: database-hooks
  labels:
    app.kubernetes.io/name: database-hooks
    app.kubernetes.io/component: option-warnings
spec:
  failurePolicy: Ignore
  matchConstraints:
    matchPolicy: Equivalent
    namespaceSelector: {}
    objectSelector: {}
    resourceRules:
      $rules
  variables:
    - name: byKind
      expression: |-
        $keys
    - name: valid
      expression: variables.byKind[request.kind.kind]
    - name: names
      expression: variables.valid.map(key, key.split('/')[1])
    # Only added keys are checked, or every later write would repeat the warning.
    - name: before
      expression: >-
        oldObject == null ? {} : oldObject.metadata.?annotations.orValue({})
    - name: added
      expression: >-
        object.metadata.?annotations.orValue({})
        .filter(key, !(key in variables.before) && !(key in variables.valid))
    # A valid name whose prefix is missing, or resembles one of ours.
    - name: wrongPrefix
      expression: >-
        variables.added.filter(key, key.contains('/')
        ? key.split('/')[1] in variables.names && key.matches('(?i)^database[.]d|dupan|^druid[.]')
        : key in variables.names)
    - name: ours
      expression: >-
        variables.added.filter(key,
        (key.startsWith('database.ddupan.top/') || key.startsWith('druid.apache.org/'))
        && !(key.split('/')[1] in variables.names))
    - name: known
      expression: >-
        variables.byKind.map(kind, variables.byKind[kind].join(' ')).join(' ').split(' ')
    - name: wrongKind
      expression: variables.ours.filter(key, key in variables.known)
    - name: unknown
      expression: variables.ours.filter(key, !(key in variables.known))
    - name: isAccount
      expression: request.kind.kind in ['PostgreSQLTenant', 'PostgreSQLLogin']
  # The API server uses message if the result of messageExpression is too long.
  validations:
    - expression: size(variables.wrongPrefix) == 0
      message: some annotations have the wrong prefix; see docs/reference/annotations.md
      messageExpression: >-
        variables.wrongPrefix.map(key, 'annotation ' + key + ' has no effect: rename it to '
        + variables.valid[variables.names.indexOf(key.substring(key.indexOf('/') + 1))]).join('; ')
    - expression: size(variables.wrongKind) == 0
      message: some annotations belong on another kind; see docs/reference/annotations.md
      messageExpression: >-
        variables.wrongKind.map(key, 'annotation ' + key + ' has no effect here: move it to the '
        + variables.byKind.filter(kind, key in variables.byKind[kind]).join(' or ')).join('; ')
    - expression: size(variables.unknown) == 0
      message: some annotations are unknown; see docs/reference/annotations.md
      messageExpression: >-
        variables.unknown.map(key, 'annotation ' + key + ' is unknown').join('; ')
        + ': a ' + request.kind.kind + ' has ' + variables.names.join(', ')
    $recreations
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: database-hooks
  labels:
    app.kubernetes.io/name: database-hooks
    app.kubernetes.io/component: option-warnings
spec:
  policyName: database-hooks
  validationActions: [Warn]
