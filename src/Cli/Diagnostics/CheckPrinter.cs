using System.Text.Json;
using OpSync.Cli.Output;
using OpSync.Contracts;

namespace OpSync.Cli.Diagnostics;

/// <summary>Prints check results.</summary>
internal static class CheckPrinter
{
    /// <summary>Prints all results and returns the corresponding exit code.</summary>
    /// <param name="healthyText">The summary if no action is required. By default it is derived from the results.</param>
    public static int Print(IReadOnlyList<CheckResult> checks, bool json, string? healthyText = null)
    {
        int bad = checks.Count(static t => t.NeedsAction);
        string text = bad switch
        {
            0 => healthyText ?? (checks.All(static t => t.Level is null) ? "Healthy." : "No check failed; see the notes."),
            1 => "1 problem requires action.",
            _ => $"{bad} problems require action.",
        };
        string[] skipped = [.. checks.Where(static t => t.IsSkipped).Select(static t => t.About)];
        if (skipped.Length > 0) text += $" Not checked: {string.Join(", ", skipped)}.";
        if (json)
        {
            DoctorJson result = new()
            {
                Ok = bad == 0,
                Text = text,
                Trials = [.. checks.Select(static t => new CheckJson(t.About, Name(t), t.Text, t.Advice))],
            };
            Console.Out.WriteLine(JsonSerializer.Serialize(result, CliJson.Default.DoctorJson));
        }
        else
        {
            PrintTable(checks);
            Console.Out.WriteLine();
            Tone tone = bad == 0 ? Tone.Good : Tone.Bad;
            Console.Out.WriteLine(Terminal.HasColors ? AnsiColors.Text(text, tone) : text);
        }

        return bad == 0 ? ExitCode.Done : ExitCode.Failed;
    }

    public static void PrintTable(IReadOnlyList<CheckResult> checks) => TextTable.Print(
        checks,
        new("", static t => t.Level switch { null => "ok", Severity.Notice => "note", _ => "FAIL" })
        {
            Tone = static t => AnsiColors.ToneOf(t.Level),
        },
        new("check", static t => t.About),
        new("result", static t => t.FullText) { IsText = true });

    private static string Name(CheckResult check) => check.Level is { } level ? EnumText<Severity>.Of(level) : "ok";
}
