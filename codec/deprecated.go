package codec

// Right is the former name of [Permission].
//
// Deprecated: Use [Permission].
//
//go:fix inline
type Right = Permission

// Weight is the former name of [Priority].
//
// Deprecated: Use [Priority].
//
//go:fix inline
type Weight = Priority

// RightMember is the former name of [PermissionMember].
//
// Deprecated: Use [PermissionMember].
//
//go:fix inline
const RightMember = PermissionMember

// RightStop is the former name of [PermissionStop].
//
// Deprecated: Use [PermissionStop].
//
//go:fix inline
const RightStop = PermissionStop

// RightSelect is the former name of [PermissionSelect].
//
// Deprecated: Use [PermissionSelect].
//
//go:fix inline
const RightSelect = PermissionSelect

// RightSpawn is the former name of [PermissionSpawn].
//
// Deprecated: Use [PermissionSpawn].
//
//go:fix inline
const RightSpawn = PermissionSpawn

// Upkeep is the former name of [HighPriority].
//
// Deprecated: Use [HighPriority].
//
//go:fix inline
const Upkeep = HighPriority

// By is the former name of [WithSerializer].
//
// Deprecated: Use [WithSerializer].
//
//go:fix inline
func By(s Serializer) Option { return WithSerializer(s) }

// Demands is the former name of [Type.Permissions].
//
// Deprecated: Use [Type.Permissions].
//
//go:fix inline
func (t *Type) Demands() Permission { return t.Permissions() }

// Upkeep is the former name of [Type.HighPriority].
//
// Deprecated: Use [Type.HighPriority].
//
//go:fix inline
func (t *Type) Upkeep() bool { return t.HighPriority() }
