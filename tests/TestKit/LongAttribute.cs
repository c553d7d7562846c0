using Xunit.v3;

namespace OpSync.TestKit;

/// <summary>Marks a test that a plain run leaves out: it starts processes, or needs node or a browser. The gate runs it, and so
/// does <c>OPSYNC_LONG=1</c>. Compiled into each test project.</summary>
[AttributeUsage(AttributeTargets.Class | AttributeTargets.Method)]
internal sealed class LongAttribute : Attribute, ITraitAttribute
{
    /// <inheritdoc/>
    public IReadOnlyCollection<KeyValuePair<string, string>> GetTraits() => [new("Length", "Long")];
}
