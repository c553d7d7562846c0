namespace OpSync.Silo.Hosting;

/// <summary>The pods of a <see cref="NodeGroup"/> that have their own driver.</summary>
/// <param name="Pods">Pod names.</param>
/// <param name="Driver">Their value of <c>nodes[].driver</c>.</param>
public sealed record NodeCanary(IReadOnlyList<string> Pods, string? Driver)
{
    /// <summary>Compares the pods by content, so that a reload detects only real changes.</summary>
    public bool Equals(NodeCanary? other) => other is not null && Driver == other.Driver && Pods.SequenceEqual(other.Pods);

    /// <inheritdoc/>
    public override int GetHashCode() => HashCode.Combine(Driver, Pods.Count);
}
