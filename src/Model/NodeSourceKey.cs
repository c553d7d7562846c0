namespace OpSync.Model;

/// <summary>Peer keys of the fleet's own execution clients in their role as block sources: <c>node:NAME</c>.</summary>
public static class NodeSourceKey
{
    private const string Prefix = "node:";
    private const int LengthMax = 128;

    /// <summary>Returns the key of a node.</summary>
    public static PeerKey Of(string name) => new(Prefix + name);

    /// <summary>Returns true for the key of a node.</summary>
    public static bool Is(string peer)
    {
        ArgumentNullException.ThrowIfNull(peer);
        return peer.Length > Prefix.Length && peer.Length <= LengthMax && peer.StartsWith(Prefix, StringComparison.Ordinal)
            && peer.Skip(Prefix.Length).All(static c => char.IsAsciiLetterOrDigit(c) || c is '.' or '-' or '_');
    }
}
