using OpSync.Codec.Primitives;
using OpSync.Codec.Secp256k1;
using OpSync.Devp2p.Discovery.Wire;

namespace OpSync.Devp2p.Discovery.Sessions;

/// <summary>The key and address needed to contact a node.</summary>
internal sealed record NodeContact(NodePublicKey Key, UdpAddress Address)
{
    public SessionKey SessionKey => new(Key.Id, Address);
}

/// <summary>
/// Identifies a session by node and address; its keys are not valid at other addresses (discv5-theory, "Session Cache").
/// </summary>
internal readonly record struct SessionKey(Hash32 Node, UdpAddress Address);
