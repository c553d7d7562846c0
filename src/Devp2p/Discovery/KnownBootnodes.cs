namespace OpSync.Devp2p.Discovery;

/// <summary>Bootnodes of public networks, loaded on demand.</summary>
public static class KnownBootnodes
{
    /// <summary>The bootnodes built into op-reth and op-node. All chains except Base share one discovery network.</summary>
    public static IReadOnlyList<Bootnode> All => [.. Read("Bootnodes.txt")];

    /// <summary>Those of Base's execution clients, which have a network of their own.</summary>
    public static IReadOnlyList<Bootnode> OfBase => [.. Read("BaseBootnodes.txt")];

    private static IEnumerable<Bootnode> Read(string file)
    {
        using Stream stream = typeof(KnownBootnodes).Assembly.GetManifestResourceStream(typeof(KnownBootnodes), file)!;
        using StreamReader reader = new(stream);
        while (reader.ReadLine() is { } line)
        {
            if (line.StartsWith('#')) continue;
            yield return Bootnode.TryParse(line, out Bootnode? node) ? node : throw new InvalidDataException(line);
        }
    }
}
