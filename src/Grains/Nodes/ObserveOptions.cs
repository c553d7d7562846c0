namespace OpSync.Grains.Nodes;

/// <summary>Observe mode for the whole service.</summary>
/// <param name="IsOn">True if no node may be driven, including those that a command or the HA pair has added.</param>
public sealed record ObserveOptions(bool IsOn);
