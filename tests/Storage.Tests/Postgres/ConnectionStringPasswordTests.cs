using Npgsql;
using OpSync.Storage.Postgres;
using OpSync.Storage.Postgres.ConnectionStrings;
using OpSync.TestKit;
using Xunit;

namespace OpSync.Storage.Tests.Postgres;

/// <summary>Properties of random connection strings, whose passwords consist of a marker and the syntax of all forms.</summary>
public sealed class ConnectionStringPasswordTests
{
    private const string Marker = "hunter";

    private static readonly string[] Separators = ["", " ", ",", ", ", "\n", "\r\n", "\t", ";", "; ", "&", "?", "/", ":"];
    private static readonly string[] Prefixes = ["jdbc:", " ", "\"", "Host=", "host=db dbname=", "Host=db;Database="];

    private enum Form
    {
        Url,
        UrlQuery,
        Keyword,
        Semicolon,
    }

    [Fact]
    public void Escaped_password_is_read_back_in_every_form()
    {
        Random random = Seeds.Create(1);
        for (int round = 0; round < Rounds.Of(200, 20_000); round++)
        {
            Form form = Pick(random, Enum.GetValues<Form>());
            string password = NewPassword(random);
            string text = string.Concat(Pieces(random, form, Escape(form, password)));

            NpgsqlConnectionStringBuilder settings = Parse(text);

            Assert.True(settings.Password == password, $"{Seeds.Describe(1)}: {text}");
        }
    }

    /// <remarks>Errors of the driver and the server can quote any setting other than the password.</remarks>
    [Fact]
    public void Malformed_string_puts_no_part_of_its_password_in_an_error_or_in_another_setting()
    {
        Random random = Seeds.Create(2);
        int rounds = Rounds.Of(4_000, 400_000);
        int rejected = 0;
        for (int round = 0; round < rounds; round++)
        {
            string text = NewMalformedString(random);
            string visible;
            try
            {
                NpgsqlConnectionStringBuilder settings = Parse(text);
                settings.Password = null;
                visible = settings.ConnectionString;
            }
            catch (DatabaseRefusedException e)
            {
                rejected++;
                visible = $"{e.Message} {e.InnerException}";
            }

            Assert.False(
                visible.Contains(Marker, StringComparison.OrdinalIgnoreCase), $"{Seeds.Describe(2)}: {text}\nleaks: {visible}");
        }

        Assert.InRange(rejected, rounds / 4, rounds * 9 / 10);   // both branches are exercised
    }

    private static NpgsqlConnectionStringBuilder Parse(string text) =>
        PostgresConnectionString.Parse(text, static _ => null).Settings;

    private static string NewMalformedString(Random random)
    {
        Form form = Pick(random, Enum.GetValues<Form>());
        string password = NewPassword(random);
        string escaped = Escape(form, password);

        // The separators of a URL's authority cannot be mistyped freely: "user;secret@host" is a valid URL with another user.
        int mistake = form == Form.Url ? random.Next(4) : random.Next(2, 10);
        bool isEscaped = mistake != 3 && (mistake < 7 || random.Next(2) == 0);
        string[] pieces = Pieces(random, form, isEscaped ? escaped : password);
        string text = string.Concat(pieces);
        string separator = Pick(random, Separators);
        int one = random.Next(pieces.Length / 2) * 2 + 1;
        return mistake switch
        {
            0 => text.Replace("@", Pick(random, ["", "%40", " ", ":"]), StringComparison.Ordinal),
            1 => text.Replace("://", Pick(random, [":/", ":///", "//", ":"]), StringComparison.Ordinal),
            2 => Pick(random, Prefixes) + text,
            3 => text,
            4 => RemoveOne(random, text, '\''),
            5 => RemoveOne(random, text, '='),
            6 => text[..random.Next(text.Length)],
            7 => string.Concat(pieces.Select((piece, i) => i % 2 == 1 ? separator : piece)),
            8 => string.Concat(pieces.Select((piece, i) => i == one ? separator : piece)),
            _ => text.Replace("=opsync", "=", StringComparison.Ordinal),
        };
    }

    /// <summary>Returns the parameters in random order, with their separators at the odd indexes.</summary>
    private static string[] Pieces(Random random, Form form, string password)
    {
        string host = Pick(random, ["db", "db-cluster.example", "a,b", "10.0.0.1"]);
        if (form == Form.Url) return [$"postgresql://opsync:{password}@{host}/opsync", "?", "sslmode=require"];
        string name = Pick(random, ["Password", "PWD", "password"]);
        string[] parameters = form switch
        {
            Form.UrlQuery => ["user=opsync", "port=5432", "application_name=opsync", $"password={password}"],
            Form.Keyword => [$"host={host}", "user=opsync", "dbname='op sync'", "port=5432", $"password={password}"],
            _ => [$"Host={host}", "Username=opsync", "Database='op sync'", "Options=-c a.b=c", $"{name}={password}"],
        };
        random.Shuffle(parameters);
        string separator = form switch { Form.UrlQuery => "&", Form.Keyword => " ", _ => ";" };
        string[] pieces = [.. parameters.SelectMany(p => new[] { separator, p }).Skip(1)];
        return form == Form.UrlQuery ? [$"postgresql://{host}/opsync", "?", .. pieces] : pieces;
    }

    private static string NewPassword(Random random)
    {
        const string syntax = " ;,=='\"\\@:/?&%#\n";
        IEnumerable<string> parts = Enumerable.Range(0, random.Next(4))
            .Select(_ => syntax[random.Next(syntax.Length)] + Pick(random, [Marker, Marker, ""]));
        return Marker + string.Concat(parts);
    }

    private static string Escape(Form form, string password) => form switch
    {
        Form.Keyword => $"'{password.Replace(@"\", @"\\").Replace("'", @"\'")}'",
        Form.Semicolon => $"'{password.Replace("'", "''")}'",
        _ => Uri.EscapeDataString(password),
    };

    private static string RemoveOne(Random random, string text, char character)
    {
        int[] positions = [.. Enumerable.Range(0, text.Length).Where(i => text[i] == character)];
        return positions.Length == 0 ? text : text.Remove(Pick(random, positions), 1);
    }

    private static T Pick<T>(Random random, T[] items) => items[random.Next(items.Length)];
}
