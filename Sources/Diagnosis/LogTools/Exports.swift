// The interface of the log tools is in terms of these modules' types.
@_exported import ChangeOwners
@_exported import LogHistory
@_exported import StoreHistory
@_exported import TimeExpressions
