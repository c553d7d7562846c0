using System.Net;
using OpSync.Libp2p.Identity;

namespace OpSync.Libp2p.Swarms;

/// <summary>One rule of an <see cref="AccessList"/>, for either a peer or a network.</summary>
/// <param name="Peer">The peer, or null.</param>
/// <param name="Network">The network, or null. A single address is a full-length prefix.</param>
/// <param name="Until">The expiry time; null if the rule lasts until it is removed.</param>
public sealed record AccessRule(AccessEffect Effect, PeerId? Peer, IPNetwork? Network, DateTimeOffset? Until);
