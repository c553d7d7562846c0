using Xunit.v3;

namespace OpSync.TestKit;

/// <summary>
/// Marks a long test that runs outside the gate, in one part of <c>.ci/run full</c>. The gate keeps one process test for each
/// kind of fault, and this mark is for the variations.
/// </summary>
[AttributeUsage(AttributeTargets.Class | AttributeTargets.Method)]
internal sealed class FullAttribute(Part part) : Attribute, ITraitAttribute
{
    /// <inheritdoc/>
    public IReadOnlyCollection<KeyValuePair<string, string>> GetTraits() =>
        [new("Length", "Long"), new("Length", "Full"), new("Part", $"{part}")];
}
