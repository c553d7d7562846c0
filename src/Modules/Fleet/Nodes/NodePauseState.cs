using System.Globalization;
using OpSync.Contracts.Nodes;

namespace OpSync.Modules.Fleet.Nodes;

/// <summary>The individual pause and the fleet-wide pause of one node. Each ends independently of the other.</summary>
internal sealed record NodePauseState
{
    public IndividualPause Individual { get; init; } = IndividualPause.None;

    /// <summary>The fleet-wide pause, while it applies to this node; or null.</summary>
    public NodePause? Fleet { get; init; }

    /// <summary>True if the node was resumed explicitly, rather than by the expiry of a pause.</summary>
    public bool IsResumed { get; init; }

    /// <summary>When an operator ended a fleet-wide pause for this node alone; null if a new one has begun since.</summary>
    public DateTimeOffset? ExemptSince { get; init; }

    /// <inheritdoc cref="NodeOverrides.IsPauseMoved"/>
    public bool IsMoved { get; init; }

    /// <summary>True if the node must not be sent anything.</summary>
    public bool IsPaused => Individual.IsPaused || Fleet is not null;

    /// <summary>When the current pause began, or when the last individual pause ended.</summary>
    public DateTimeOffset Since => !Individual.IsPaused && Fleet is not null ? Fleet.Begun : Individual.At;

    /// <summary>The pause that ends last; null if there is none or the node is paused indefinitely.</summary>
    public NodePause? LastToEnd
    {
        get
        {
            if (!Individual.IsPaused) return Fleet;
            if (Individual.Until is not { } until) return null;
            return Fleet?.Until >= until ? Fleet : new NodePause(Individual.At, until, Individual.Why);
        }
    }

    /// <summary>Human-readable end time and reason of the pause.</summary>
    public string Text
    {
        get
        {
            if (LastToEnd is not { } last) return Individual.IsPaused ? FormatReason(Individual.Why) : "";
            string until = last.Until.UtcDateTime.ToString("yyyy-MM-dd HH:mm", CultureInfo.InvariantCulture);
            return $"Until {until} UTC. {FormatReason(last.Why)}".TrimEnd();
        }
    }

    /// <summary>Pauses the node indefinitely, or resumes it. The reason of a pause that has ended is discarded.</summary>
    public NodePauseState SetPaused(bool isPaused, DateTimeOffset now) => SetIndividual(
        new IndividualPause(isPaused, now, Until: null, Individual.IsPaused ? Individual.Why : ""), isResumed: !isPaused);

    /// <summary>Pauses the node until a deadline. An indefinite pause takes precedence.</summary>
    public NodePauseState PauseUntil(DateTimeOffset until, string reason, DateTimeOffset now) =>
        Individual is { IsPaused: true, Until: null }
            ? this
            : SetIndividual(new IndividualPause(IsPaused: true, now, until, reason), isResumed: false);

    /// <summary>Replaces the individual pause. An explicit resume also exempts the node from the fleet-wide pause.</summary>
    public NodePauseState SetIndividual(IndividualPause pause, bool isResumed)
    {
        NodePauseState next = this with { Individual = pause, IsResumed = isResumed, IsMoved = false };
        return isResumed && Fleet is not null ? next with { Fleet = null, ExemptSince = pause.At } : next;
    }

    public ClientDecisions ToDecisions(string? client) => new()
    {
        Client = client,
        IsPaused = Individual.IsPaused,
        At = Individual.At,
        Until = Individual.Until,
        Why = Individual.Why,
        ExemptSince = ExemptSince,
    };

    /// <summary>Takes over the individual pause of another client, and its exemption from the fleet-wide pause.</summary>
    /// <param name="replaces">The time of the replaced pause or resume. A pause that has begun since is kept.</param>
    public NodePauseState Assign(ClientDecisions client, DateTimeOffset replaces)
    {
        IndividualPause pause = new(client.IsPaused, client.At, client.Until, client.Why);
        bool isKept = Individual.IsPaused ? Individual == pause || Individual.At != replaces : !pause.IsPaused;
        NodePauseState next = isKept ? this : this with { Individual = pause, IsResumed = false, IsMoved = true };
        bool isNewlyExempt = client.ExemptSince is not null && client.ExemptSince != ExemptSince;
        return isNewlyExempt ? next with { Fleet = null, ExemptSince = client.ExemptSince, IsMoved = true } : next;
    }

    public NodePauseState ExpireIndividual(DateTimeOffset now) =>
        this with { Individual = Individual with { IsPaused = false, At = now, Until = null } };

    /// <summary>Also clears an earlier resume, because it would end this pause on the other instance of an HA pair.</summary>
    public NodePauseState PauseWithFleet(NodePause pause) => this with { Fleet = pause, IsResumed = false, ExemptSince = null };

    public NodePauseState ResumeWithFleet() => this with { Fleet = null };

    /// <summary>
    /// Returns the pauses of a removed node. They stay with the name, so that a pod that leaves DNS and returns is not
    /// resumed. Removing a node by command ends its individual pause.
    /// </summary>
    public NodePauseState AfterRemoval(bool isConfigured) =>
        isConfigured ? this : this with { Individual = IndividualPause.None, IsResumed = false };

    private static string FormatReason(string reason) => reason.Trim() switch
    {
        "" => "",
        [.., '.' or '!' or '?'] sentence => $"Reason: {sentence}",
        var words => $"Reason: {words}.",
    };
}

/// <summary>An individual node's pause, or its end.</summary>
/// <param name="At">When the node was last paused or resumed.</param>
/// <param name="Until">When the node resumes automatically; null for never.</param>
internal sealed record IndividualPause(bool IsPaused, DateTimeOffset At, DateTimeOffset? Until, string Why)
{
    public static IndividualPause None { get; } = new(IsPaused: false, At: default, Until: null, Why: "");
}

/// <summary>A pause with an expiry time.</summary>
internal sealed record NodePause(DateTimeOffset Begun, DateTimeOffset Until, string Why);
