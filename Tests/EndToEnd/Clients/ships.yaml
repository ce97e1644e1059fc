# What fleet_operator.py looks after: a ship with a crew (a Deployment) and a cargo (a ConfigMap).
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  name: ships.harbour.example.com
spec:
  group: harbour.example.com
  scope: Namespaced
  names: {kind: Ship, plural: ships, singular: ship, shortNames: [sh], categories: [fleet]}
  versions:
    - name: v1
      served: true
      storage: true
      subresources:
        status: {}
        scale:
          specReplicasPath: .spec.crew
          statusReplicasPath: .status.aboard
      additionalPrinterColumns:
        - {name: Crew, type: integer, jsonPath: .spec.crew}
        - {name: Aboard, type: integer, jsonPath: .status.aboard}
        - {name: Phase, type: string, jsonPath: .status.phase}
      schema:
        openAPIV3Schema:
          type: object
          required: [spec]
          properties:
            spec:
              type: object
              required: [cargo]
              properties:
                crew: {type: integer, minimum: 0, maximum: 10, default: 1}
                cargo:
                  type: object
                  additionalProperties: {type: string, maxLength: 100}
                route:
                  type: array
                  x-kubernetes-list-type: map
                  x-kubernetes-list-map-keys: [port]
                  items:
                    type: object
                    required: [port]
                    properties:
                      port: {type: string, pattern: '^[a-z]+$'}
                      days: {type: integer, default: 1}
            status:
              type: object
              properties:
                phase: {type: string, enum: [Fitting, Sailing, Moored]}
                aboard: {type: integer}
                stowed:
                  type: object
                  additionalProperties: {type: string}
                observedGeneration: {type: integer, format: int64}
                soundings: {type: integer}
