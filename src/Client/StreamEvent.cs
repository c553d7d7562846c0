namespace OpSync.Client;

/// <summary>A <see cref="ChainEvent"/> or a <see cref="HeadsEvent"/>.</summary>
public closed record StreamEvent;

/// <summary>
/// Reports which of the caller's blocks are safe and finalized. It follows the blocks that it names, and replaces the previous
/// one. Its values can fall after a reorg or a reconnect.
/// </summary>
/// <param name="Safe">The caller's highest safe block; null if none is known.</param>
/// <param name="Finalized">The caller's highest finalized block; null if none is known.</param>
/// <param name="CaughtUp">True if the stream has reached its <see cref="StreamOptions.Head"/>.</param>
public sealed record HeadsEvent(BlockReference? Safe, BlockReference? Finalized, bool CaughtUp) : StreamEvent;

/// <summary>Identifies a block.</summary>
/// <param name="Number">The block's height.</param>
/// <param name="Hash">The block's hash: 0x and 64 lowercase hexadecimal digits.</param>
public sealed record BlockReference(ulong Number, string Hash);
