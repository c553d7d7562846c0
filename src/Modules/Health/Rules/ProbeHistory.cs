using System.Collections.Immutable;

namespace OpSync.Modules.Health.Rules;

/// <summary>The stored state of <see cref="ProbeRules"/>. Both lists have their oldest entry first.</summary>
/// <param name="Fingerprints">The tokens with which a health request was once authorized.</param>
/// <param name="RemovedNodes">The nodes that DNS discovery has removed, and that have not returned.</param>
internal sealed record ProbeHistory(ImmutableList<string> Fingerprints, ImmutableList<RemovedDnsNode> RemovedNodes);

/// <summary>A node that DNS discovery has removed.</summary>
internal sealed record RemovedDnsNode(string Name, ulong ChainId);
