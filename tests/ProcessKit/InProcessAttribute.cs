using OpSync.TestKit;
using Xunit;
using Xunit.v3;

namespace OpSync.ProcessKit;

/// <summary>
/// Runs each <c>opsync up</c> that a test starts as a <see cref="Service"/> inside the test process, where its code is already
/// compiled. With <c>OPSYNC_LONG=1</c>, it still gets a process of its own.
/// </summary>
/// <remarks>Not for tests of signals, crashes, memory or logs, nor of metrics, which all services of a process share.</remarks>
[AttributeUsage(AttributeTargets.Class | AttributeTargets.Method)]
internal sealed class InProcessAttribute : Attribute, ITraitAttribute
{
    private const string Trait = "Hosting";

    /// <summary>True if the running test has this attribute.</summary>
    public static bool Applies => !Rounds.AreMany && TestContext.Current.Test?.Traits.ContainsKey(Trait) == true;

    /// <inheritdoc/>
    public IReadOnlyCollection<KeyValuePair<string, string>> GetTraits() => [new(Trait, "InProcess")];
}
