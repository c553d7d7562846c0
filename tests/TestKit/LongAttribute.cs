using Xunit.v3;

namespace OpSync.TestKit;

/// <summary>
/// Marks a test that is skipped by default because it starts processes, needs Node.js or a browser, or runs many seeds or a
/// large input. It runs in the gate, unless it also has <see cref="FullAttribute"/>.
/// </summary>
[AttributeUsage(AttributeTargets.Class | AttributeTargets.Method)]
internal sealed class LongAttribute : Attribute, ITraitAttribute
{
    /// <inheritdoc/>
    public IReadOnlyCollection<KeyValuePair<string, string>> GetTraits() => [new("Length", "Long")];
}
