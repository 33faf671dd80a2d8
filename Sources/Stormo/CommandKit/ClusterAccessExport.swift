// Commands use the files, settings and credentials that they share with the client library as part of this module.
@_exported public import ClusterAccess
