package codec

// Deprecated: Renamed to [Permission].
//
//go:fix inline
type Right = Permission

// Deprecated: Renamed to [Priority].
//
//go:fix inline
type Weight = Priority

// Deprecated: Renamed to [PermissionMember].
//
//go:fix inline
const RightMember = PermissionMember

// Deprecated: Renamed to [PermissionStop].
//
//go:fix inline
const RightStop = PermissionStop

// Deprecated: Renamed to [PermissionSelect].
//
//go:fix inline
const RightSelect = PermissionSelect

// Deprecated: Renamed to [PermissionSpawn].
//
//go:fix inline
const RightSpawn = PermissionSpawn

// Deprecated: Renamed to [HighPriority].
//
//go:fix inline
const Upkeep = HighPriority

// Deprecated: Renamed to [WithSerializer].
//
//go:fix inline
func By(s Serializer) Option { return WithSerializer(s) }

// Deprecated: Renamed to [Type.Permissions].
//
//go:fix inline
func (t *Type) Demands() Permission { return t.Permissions() }

// Deprecated: Renamed to [Type.HighPriority].
//
//go:fix inline
func (t *Type) Upkeep() bool { return t.HighPriority() }
