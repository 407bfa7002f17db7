# Serves every object that druid-operator's own CRD serves, with the same meaning, and adds fields.
# Where druid-operator is installed too, its upgrades put its smaller schema back: keep this one, or
# the added fields are pruned from what is written. Needs Kubernetes 1.32 or later.
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  name: druidingestions.druid.apache.org
  labels:
    app.kubernetes.io/name: database-hooks
  annotations:
    # Deleting a CRD deletes every object of its kind: the Helm chart of the CRDs leaves it.
    helm.sh/resource-policy: keep
spec:
  group: druid.apache.org
  scope: Namespaced
  names:
    kind: DruidIngestion
    listKind: DruidIngestionList
    plural: druidingestions
    singular: druidingestion
    shortNames: [druidin]
  versions:
    - name: v1alpha1
      served: true
      storage: true
      subresources:
        status: {}
      selectableFields:
        - jsonPath: .spec.druidCluster
        - jsonPath: .spec.ingestion.type
        - jsonPath: .status.state
        - jsonPath: .status.applied.datasource
      additionalPrinterColumns:
        - name: Type
          type: string
          jsonPath: .spec.ingestion.type
        - name: Task/Supervisor
          type: string
          jsonPath: .status.taskId
        - name: State
          type: string
          jsonPath: .status.state
        - name: Ready
          type: string
          jsonPath: .status.conditions[?(@.type=="Ready")].status
        - name: Reason
          type: string
          priority: 1
          jsonPath: .status.conditions[?(@.type=="Ready")].reason
        - name: Cluster
          type: string
          priority: 1
          jsonPath: .spec.druidCluster
        - name: Age
          type: date
          jsonPath: .metadata.creationTimestamp
        - name: Message
          type: string
          priority: 1
          jsonPath: .status.conditions[?(@.type=="Ready")].message
      schema:
        openAPIV3Schema:
          description: |-
            DruidIngestion is one ingestion of Apache Druid: a batch task, an SQL
            ingestion or a streaming supervisor. It is submitted once for each content
            of its spec, followed to its end, updated, suspended, and stopped when it is
            deleted. For example:

              apiVersion: druid.apache.org/v1alpha1
              kind: DruidIngestion
              metadata:
                name: boardings
                namespace: druid
              spec:
                druidCluster: tiny-cluster
                ingestion:
                  type: sql
                  nativeSpec:
                    query: INSERT INTO boardings SELECT ... PARTITIONED BY DAY
          type: object
          required: [spec]
          # What was accepted by one Druid cannot be followed on another, nor as another kind of
          # work. Short and long names of a type are the same type.
          x-kubernetes-validations:
            - rule: >-
                !has(oldSelf.status) || !has(oldSelf.status.taskId) ||
                oldSelf.status.taskId == '' ||
                self.spec.druidCluster == oldSelf.spec.druidCluster
              message: >-
                spec.druidCluster is immutable once something was submitted: restore the previous
                value, or create another DruidIngestion
              fieldPath: .spec.druidCluster
            - rule: >-
                !has(oldSelf.status) || !has(oldSelf.status.taskId) ||
                oldSelf.status.taskId == '' ||
                self.spec.ingestion.type == oldSelf.spec.ingestion.type ||
                [['native-batch', 'NativeBatchIndexParallel'], ['kafka', 'Kafka'],
                ['kinesis', 'Kinesis'], ['sql', 'QueryControllerSQL'],
                ['index-hadoop', 'HadoopIndexHadoop']].exists(names,
                self.spec.ingestion.type in names && oldSelf.spec.ingestion.type in names)
              message: >-
                spec.ingestion.type is immutable once something was submitted: restore the
                previous value, or create another DruidIngestion
              fieldPath: .spec.ingestion.type
          properties:
            apiVersion:
              description: druid.apache.org/v1alpha1
              type: string
            kind:
              description: DruidIngestion
              type: string
            metadata:
              type: object
            spec:
              description: What is ingested, into which Druid, and what becomes of it.
              type: object
              required: [druidCluster, ingestion]
              properties:
                suspend:
                  description: >-
                    A batch is not submitted while true; one that runs is left alone. A supervisor
                    is suspended, and resumed with false. Default false.
                  type: boolean
                  default: false
                druidCluster:
                  description: >-
                    The Druid cluster, by the value of the label druid_cr of its Router's Service
                    in this namespace, such as tiny-cluster. Immutable once something was
                    submitted.
                  type: string
                  maxLength: 253
                auth:
                  description: >-
                    Basic authentication. Left out, or with an empty name of the Secret, there is
                    none.
                  type: object
                  properties:
                    type:
                      description: Kept from druid-operator; decides nothing. For example basic-auth.
                      type: string
                      maxLength: 253
                    secretRef:
                      description: The Secret with user name and password.
                      type: object
                      x-kubernetes-map-type: atomic
                      properties:
                        name:
                          description: Name of the Secret. Empty means no authentication.
                          type: string
                          maxLength: 253
                        namespace:
                          description: >-
                            Its namespace. Omitted, it is that of the DruidIngestion. A Secret of
                            another one must allow it by its annotation
                            druid.apache.org/allowed-ingestions.
                          type: string
                          maxLength: 63
                    usernameKey:
                      description: >-
                        Key of the user name. Default OperatorUserName. For another key the Secret
                        must allow it by its annotation druid.apache.org/allowed-ingestions.
                      type: string
                      maxLength: 253
                      default: OperatorUserName
                    passwordKey:
                      description: >-
                        Key of the password. Default OperatorPassword. For another key as above.
                      type: string
                      maxLength: 253
                      default: OperatorPassword
                ingestion:
                  description: The work itself.
                  type: object
                  required: [type]
                  properties:
                    type:
                      description: >-
                        native-batch for any task, supervisor for any supervisor, sql, kafka,
                        kinesis or index-hadoop; or a long name: NativeBatchIndexParallel,
                        QueryControllerSQL, Kafka, Kinesis or HadoopIndexHadoop. Immutable once
                        something was submitted.
                      type: string
                      maxLength: 253
                    spec:
                      description: >-
                        What Druid is sent, as JSON text: a task, a supervisor, or for sql an
                        object with query and context, or the statement alone. Comments and YAML
                        are not JSON.
                      type: string
                      maxLength: 1572864
                    specFrom:
                      description: >-
                        Where the text of spec is, in place of spec and nativeSpec. A change there
                        is a change of the ingestion.
                      type: object
                      required: [configMapKeyRef]
                      properties:
                        configMapKeyRef:
                          description: A key of a ConfigMap of this namespace.
                          type: object
                          required: [name, key]
                          x-kubernetes-map-type: atomic
                          properties:
                            name:
                              description: Name of the ConfigMap.
                              type: string
                              minLength: 1
                              maxLength: 253
                            key:
                              description: Its key, such as load.json or load.sql.
                              type: string
                              minLength: 1
                              maxLength: 253
                    nativeSpec:
                      description: The same as an object. Where it is set, spec is not looked at.
                      type: object
                      x-kubernetes-preserve-unknown-fields: true
                    compaction:
                      description: >-
                        Automatic compaction of the datasource, as Druid's compaction
                        configuration. Removed in Druid when it is removed here. Not for sql.
                      type: object
                      x-kubernetes-preserve-unknown-fields: true
                    rules:
                      description: >-
                        Retention rules of the datasource, as Druid's list of rules. Removed in
                        Druid when they are removed here. Not for sql.
                      type: array
                      maxItems: 1024
                      items:
                        description: One rule, such as {"type":"loadForever"}.
                        type: object
                        x-kubernetes-preserve-unknown-fields: true
                retryPolicy:
                  description: >-
                    What follows on a run that failed. Submissions that Druid could not take are
                    always tried again.
                  type: object
                  properties:
                    maxRetries:
                      description: >-
                        How often a failed batch runs again, 0 to 10. Default 0: appending work
                        that runs twice may duplicate rows.
                      type: integer
                      format: int32
                      minimum: 0
                      maximum: 10
                      default: 0
                    backoffSeconds:
                      description: >-
                        Seconds before the first retry, doubled for each further one up to an
                        hour. Default 60.
                      type: integer
                      format: int32
                      minimum: 1
                      maximum: 86400
                      default: 60
                deletionPolicy:
                  description: >-
                    What becomes of a running task or supervisor when the DruidIngestion is
                    deleted. Terminate, the default, stops it and waits for that; Orphan leaves it.
                  type: string
                  enum: [Terminate, Orphan]
                  default: Terminate
                drift:
                  description: >-
                    What to do about a supervisor that somebody suspended, resumed, edited or
                    terminated in Druid. Report, the default, only says so; Restore undoes it.
                  type: string
                  enum: [Report, Restore]
                  default: Report
                tls:
                  description: >-
                    How the Router's https is used; set, even empty, it asks for https. All Secrets
                    are of this namespace.
                  type: object
                  properties:
                    caSecretRef:
                      description: >-
                        The CA of the Router's certificate. Omitted, it is DRUID_CA_FILE or the
                        system's.
                      type: object
                      required: [name]
                      properties:
                        name:
                          description: Name of the Secret.
                          type: string
                          minLength: 1
                          maxLength: 253
                        key:
                          description: Key of the certificate. Default ca.crt.
                          type: string
                          minLength: 1
                          maxLength: 253
                          default: ca.crt
                    clientCertSecretRef:
                      description: >-
                        A client certificate, as tls.crt and tls.key. The Secret must allow it by
                        its annotation druid.apache.org/allowed-ingestions.
                      type: object
                      required: [name]
                      properties:
                        name:
                          description: Name of the Secret.
                          type: string
                          minLength: 1
                          maxLength: 253
                    insecureSkipVerify:
                      description: >-
                        Accept any certificate. Whoever is in between reads the password. Default
                        false.
                      type: boolean
                      default: false
            status:
              description: What was found. Written by the controller only; passwords are masked.
              type: object
              # kstatus (Helm, Flux) treats an object without a status as ready.
              default:
                observedGeneration: 0
              properties:
                observedGeneration:
                  description: >-
                    Generation that the controller saw last. The last one with a conclusion is
                    observedGeneration of a condition.
                  type: integer
                  format: int64
                  minimum: 0
                state:
                  description: >-
                    Where the work is, in a word for people, such as Submitting, Running,
                    Succeeded, Failed or Suspended. Automation reads the conditions.
                  type: string
                  maxLength: 64
                taskId:
                  description: Id of the task or supervisor that Druid accepted last.
                  type: string
                  maxLength: 1024
                currentIngestionSpec.json:
                  description: >-
                    What Druid accepted last, secrets masked. Above 256 KiB it is a digest and a
                    size.
                  type: string
                  maxLength: 1572864
                type:
                  description: >-
                    The last event in druid-operator's words,
                    DruidIngestionController{Create,Update,ShutDown}{Success,Fail}.
                  type: string
                  maxLength: 253
                status:
                  description: True, or False when that event was a failure.
                  type: string
                  maxLength: 253
                reason:
                  description: Druid's answer to it, secrets masked, cut to 4 KiB.
                  type: string
                  maxLength: 262144
                message:
                  description: The same word as in type.
                  type: string
                  maxLength: 262144
                lastUpdateTime:
                  description: When something else of the status changed last.
                  type: string
                  format: date-time
                compaction:
                  description: The compaction that was applied last, in objects of druid-operator.
                  type: object
                  x-kubernetes-preserve-unknown-fields: true
                rules:
                  description: The rules that were applied last.
                  type: array
                  maxItems: 1024
                  items:
                    description: One rule.
                    type: object
                    x-kubernetes-preserve-unknown-fields: true
                applied:
                  description: Compaction and rules that Druid has from this object.
                  type: object
                  properties:
                    datasource:
                      description: Whose they are.
                      type: string
                      maxLength: 1024
                    compaction:
                      description: Digest of the compaction.
                      type: string
                      maxLength: 256
                    rules:
                      description: Digest of the rules.
                      type: string
                      maxLength: 256
                    compactor:
                      description: >-
                        What runs the compaction: Coordinator, or Supervisor where Druid compacts
                        by supervisors.
                      type: string
                      maxLength: 64
                    refusals:
                      description: What Druid did not take, one of a kind.
                      type: array
                      maxItems: 8
                      items:
                        description: One write that Druid did not take.
                        type: object
                        required: [kind, digest]
                        properties:
                          kind:
                            description: compaction or rules.
                            type: string
                            maxLength: 64
                          digest:
                            description: >-
                              Digest of what was refused; a refusal is for good while it is that.
                            type: string
                            maxLength: 256
                          error:
                            description: What Druid said, secrets masked.
                            type: string
                            maxLength: 32768
                          failingSince:
                            description: >-
                              Since when Druid cannot take it. It is sent again by itself. Absent
                              when Druid refused the content.
                            type: string
                            format: date-time
                          triedAt:
                            description: When Druid could not take it last.
                            type: string
                            format: date-time
                    refused:
                      description: Written by earlier releases, as refusals.
                      type: string
                      maxLength: 256
                    error:
                      description: Written by earlier releases, as refusals.
                      type: string
                      maxLength: 32768
                task:
                  description: The task in work, or the last one. Batch types only.
                  type: object
                  properties:
                    id:
                      description: Id of the task.
                      type: string
                      maxLength: 1024
                    state:
                      description: RUNNING, SUCCESS, FAILED or LOST.
                      type: string
                      maxLength: 64
                    startTime:
                      description: When Druid created it.
                      type: string
                      format: date-time
                    durationSeconds:
                      description: How long it ran.
                      type: number
                      format: double
                      minimum: 0
                    rows:
                      description: Counts of the task's report, where it has one.
                      type: object
                      properties:
                        processed:
                          description: Rows ingested.
                          type: integer
                          format: int64
                        withError:
                          description: Rows ingested with columns that could not be parsed.
                          type: integer
                          format: int64
                        unparseable:
                          description: Rows left out, since they could not be parsed.
                          type: integer
                          format: int64
                        thrownAway:
                          description: Rows left out by a filter or the interval.
                          type: integer
                          format: int64
                    error:
                      description: Druid's error, secrets masked.
                      type: string
                      maxLength: 32768
                supervisor:
                  description: The supervisor. Streaming types only.
                  type: object
                  properties:
                    id:
                      description: Id of the supervisor.
                      type: string
                      maxLength: 1024
                    state:
                      description: Druid's state, such as RUNNING or UNHEALTHY_SUPERVISOR.
                      type: string
                      maxLength: 64
                    detailedState:
                      description: Druid's detailed state, such as CONNECTING_TO_STREAM.
                      type: string
                      maxLength: 64
                    healthy:
                      description: What Druid thinks of it.
                      type: boolean
                    suspended:
                      description: Whether it is suspended in Druid.
                      type: boolean
                    errors:
                      description: Recent errors, secrets masked.
                      type: array
                      maxItems: 64
                      items:
                        description: One error.
                        type: string
                        maxLength: 32768
                history:
                  description: >-
                    The last three runs, the newest first, and what may still run. A run is written
                    here before Druid is sent anything.
                  type: array
                  maxItems: 64
                  items:
                    description: One run of a task, or a supervisor with its last content.
                    type: object
                    required: [id, attempt, specHash, state]
                    properties:
                      id:
                        description: Id of the task or supervisor.
                        type: string
                        maxLength: 1024
                      attempt:
                        description: >-
                          Which run of this DruidIngestion it is, from 1; 0 when it was taken over.
                        type: integer
                        format: int64
                        minimum: 0
                      specHash:
                        description: Digest of the content that was submitted.
                        type: string
                        maxLength: 256
                      state:
                        description: What became of it.
                        type: string
                        maxLength: 64
                      type:
                        description: The short name of its type.
                        type: string
                        maxLength: 64
                      druidCluster:
                        description: Where it was submitted.
                        type: string
                        maxLength: 253
                      datasource:
                        description: The datasource that it writes; absent where only Druid knows.
                        type: string
                        maxLength: 1024
                      submittedAt:
                        description: When it was submitted.
                        type: string
                        format: date-time
                      endedAt:
                        description: When its end was seen, or since when Druid does not show it.
                        type: string
                        format: date-time
                      stoppingAt:
                        description: When Druid was asked to end it.
                        type: string
                        format: date-time
                      requestedId:
                        description: The id that was asked for, where Druid used another.
                        type: string
                        maxLength: 1024
                      rejectedWith:
                        description: >-
                          Digest of what it was refused with; it is not sent again while that is
                          the same.
                        type: string
                        maxLength: 256
                      triedAt:
                        description: >-
                          When Druid could not take it last. It is sent again by itself. Absent
                          when Druid refused the content.
                        type: string
                        format: date-time
                      copyHash:
                        description: Digest of Druid's own copy of a supervisor, to see drift.
                        type: string
                        maxLength: 256
                      retries:
                        description: How often the same content failed before it, in a row.
                        type: integer
                        format: int32
                        minimum: 0
                      adopted:
                        description: Somebody else submitted it, and it was taken over.
                        type: boolean
                      suspended:
                        description: The suspension of a supervisor that was asked for last.
                        type: boolean
                      rows:
                        description: Counts of the task's report, where it has one.
                        type: object
                        properties:
                          processed:
                            description: Rows ingested.
                            type: integer
                            format: int64
                          withError:
                            description: Rows ingested with columns that could not be parsed.
                            type: integer
                            format: int64
                          unparseable:
                            description: Rows left out, since they could not be parsed.
                            type: integer
                            format: int64
                          thrownAway:
                            description: Rows left out by a filter or the interval.
                            type: integer
                            format: int64
                      error:
                        description: Druid's error, secrets masked.
                        type: string
                        maxLength: 32768
                conditions:
                  description: >-
                    Four conditions are promised. Accepted: the spec can be used, Router and
                    credentials are there. Submitted: Druid has this content. Ready: a batch
                    succeeded, a supervisor is healthy and as asked. Suspended: whether it is.
                  type: array
                  maxItems: 16
                  x-kubernetes-list-type: map
                  x-kubernetes-list-map-keys: [type]
                  items:
                    type: object
                    required: [lastTransitionTime, message, reason, status, type]
                    properties:
                      type:
                        description: Name of the condition, such as Ready.
                        type: string
                        maxLength: 316
                        pattern: ^([a-z0-9]([-a-z0-9]*[a-z0-9])?(\.[a-z0-9]([-a-z0-9]*[a-z0-9])?)*/)?(([A-Za-z0-9][-A-Za-z0-9_.]*)?[A-Za-z0-9])$
                      status:
                        description: True, False or Unknown.
                        type: string
                        enum: ["True", "False", "Unknown"]
                      observedGeneration:
                        description: Generation for which this condition was concluded.
                        type: integer
                        format: int64
                        minimum: 0
                      lastTransitionTime:
                        description: When status changed last.
                        type: string
                        format: date-time
                      reason:
                        description: Why, in one word for programs.
                        type: string
                        minLength: 1
                        maxLength: 1024
                        pattern: ^[A-Za-z]([A-Za-z0-9_,:]*[A-Za-z0-9_])?$
                      message:
                        description: Why, in a sentence for people.
                        type: string
                        maxLength: 32768
