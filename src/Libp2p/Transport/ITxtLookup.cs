namespace OpSync.Libp2p.Transport;

public interface ITxtLookup
{
    /// <summary>Returns a name's TXT records; empty if there are none or the lookup fails.</summary>
    ValueTask<IReadOnlyList<string>> FindAsync(string name, CancellationToken cancellationToken);
}
