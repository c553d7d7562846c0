using Xunit;
using Xunit.v3;

namespace OpSync.ProcessKit;

/// <summary>
/// Marks a test that limits the memory of its processes. They always optimize hot methods, which takes memory. See
/// <see cref="Opsync.Command"/>.
/// </summary>
[AttributeUsage(AttributeTargets.Method)]
internal sealed class MeasuresMemoryAttribute : Attribute, ITraitAttribute
{
    private const string Trait = "Measures";

    /// <summary>True if the running test has this attribute.</summary>
    public static bool Applies => TestContext.Current.Test?.Traits.ContainsKey(Trait) == true;

    /// <inheritdoc/>
    public IReadOnlyCollection<KeyValuePair<string, string>> GetTraits() => [new(Trait, "Memory")];
}
