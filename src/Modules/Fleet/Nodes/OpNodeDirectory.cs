using System.Collections.Concurrent;

namespace OpSync.Modules.Fleet.Nodes;

/// <summary>
/// The op-nodes that this silo drives, by IP address. An op-node on an execution client's host is probably that client's driver.
/// </summary>
internal sealed class OpNodeDirectory
{
    private readonly ConcurrentDictionary<string, Entry> _nodes = new();

    /// <param name="tip">Height of the op-node's head if it is at the tip; otherwise null.</param>
    public void Set(string name, ulong chainId, string address, ulong? tip) => _nodes[name] = new Entry(chainId, address, tip);

    public void Remove(string name) => _nodes.TryRemove(name, out _);

    /// <summary>
    /// Returns the name of the op-node at an address if there is exactly one, and the highest tip of any there.
    /// </summary>
    public (string? Name, ulong? Tip) Find(ulong chainId, string? address)
    {
        KeyValuePair<string, Entry>[] found = [.. _nodes.Where(n => n.Value.ChainId == chainId && n.Value.Address == address)];
        return (found is [var only] ? only.Key : null, found.Max(static n => n.Value.Tip));
    }

    private sealed record Entry(ulong ChainId, string Address, ulong? Tip);
}
