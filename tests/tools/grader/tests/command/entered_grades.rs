//! Tests that a later import keeps the grades that people have entered on the platform.

use super::*;

const NAMES: [&str; 4] = ["ada", "bob", "cy", "dee"];

/// A class on one platform. Its assignment is worth 100 points there, and is graded out of 20.
struct Course {
    desk: Desk,
    platform: &'static str,
}

impl Course {
    fn on_each_platform() -> [Self; 2] {
        ["canvas", "moodle"].map(|platform| Self { desk: Desk::new(), platform })
    }

    /// Grades the first students with these scores out of 100, and returns the output of `lab report`.
    fn grade(&self, scores: &[u64], flags: &str) -> String {
        let number_key = if self.platform == "canvas" { "id" } else { "participant" };
        let students = (1..).zip(NAMES).zip(scores).map(|((id, name), score)| {
            let account = json!({ "platform": self.platform, number_key: id.to_string() });
            (json!({ "key": name, "name": name, "account": account }), 2 * score)
        });
        self.desk.write(JOURNAL, class_journal(students));
        self.desk.output(format!("report grades {flags}").trim())
    }

    /// Downloads a sheet with these grade cells, and returns the flags that select it.
    fn sheet(&self, cells: [&str; 4]) -> String {
        let (mut text, column) = match self.platform {
            "canvas" => ("Student,ID,Section,Lab 2 (71)\nPoints Possible,,,100\n".to_owned(), "71"),
            _ => ("Identifier,Full name,Grade,Maximum grade,Last modified (grade)\n".to_owned(), "Grade"),
        };
        for ((id, name), cell) in (1..).zip(NAMES).zip(cells) {
            text += &match self.platform {
                "canvas" => format!("{name},{id},A,\"{cell}\"\n"),
                _ => format!("Participant {id},{name},\"{cell}\",100,-\n"),
            };
        }
        self.desk.write("sheet.csv", text);
        format!("--sheet sheet.csv --column {column}")
    }

    /// Returns the students and scores in the import file whose name has this suffix, as in `ada 50, bob 40`.
    fn rows(&self, suffix: &str) -> String {
        let text = self.desk.read(&format!("grades/{}{suffix}.csv", self.platform));
        let rows = text.lines().skip(1).map(|line| {
            let name = line.split(',').find(|cell| NAMES.contains(cell)).unwrap();
            format!("{name} {}", line.rsplit(',').next().unwrap())
        });
        Vec::from_iter(rows).join(", ")
    }
}

#[test]
fn a_grade_that_was_changed_on_the_platform_is_left_out() {
    for cell in ["35", "35,00", "0", "-5", "B+"] {
        for course in Course::on_each_platform() {
            course.grade(&[50, 40], &course.sheet([""; 4]));
            let text = course.grade(&[50, 45, 30], &course.sheet([cell, "40,00", "", ""]));
            assert_eq!(course.rows(""), "bob 45, cy 30", "{cell}");
            assert!(text.contains("--replace-grades (1): ada (1)"), "{text}");
            course.grade(&[55, 45, 30], "");
            assert_eq!(course.rows(""), "bob 45, cy 30", "{cell}");
        }
    }
}

#[test]
fn a_grade_that_was_entered_before_the_first_import_is_left_out() {
    for course in Course::on_each_platform() {
        course.grade(&[50, 40], &course.sheet(["40", "", "", ""]));
        assert_eq!(course.rows(""), "bob 40");
    }
}

#[test]
fn entered_grades_are_replaced_only_in_the_sheet_that_was_confirmed() {
    for course in Course::on_each_platform() {
        let sheet = course.sheet(["35", "", "10", ""]);
        course.grade(&[50, 40], &format!("{sheet} --replace-grades"));
        course.grade(&[50, 40, 30], "");
        assert_eq!(course.rows(""), "ada 50, bob 40");
        // The instructor has imported the file, and has entered the same penalty again.
        course.grade(&[50, 40], &course.sheet(["35", "40", "10", ""]));
        assert_eq!(course.rows(""), "bob 40");
    }
}

#[test]
fn an_exported_score_is_replaced_until_a_later_one_is_known_to_be_imported() {
    for course in Course::on_each_platform() {
        course.grade(&[35, 20], &course.sheet([""; 4]));
        course.grade(&[50, 30], "");
        course.grade(&[50, 40], &course.sheet(["50", "20", "", ""]));
        assert_eq!(course.rows(""), "ada 50, bob 40");
        course.grade(&[50, 45], &course.sheet(["35", "30", "", ""]));
        assert_eq!(course.rows(""), "bob 45");
    }
}

#[test]
fn each_new_or_changed_score_is_in_one_update_file() {
    for course in Course::on_each_platform() {
        let sheet = course.sheet([""; 4]);
        course.grade(&[50, 40], &sheet);
        let text = course.grade(&[50, 45, 30], "");
        assert!(text.contains(&format!("{}-update-1.csv", course.platform)), "{text}");
        // Passing the old sheet again, as a Slurm kit does, is no different from omitting it.
        course.grade(&[50, 45, 30, 20], &sheet);
        let before = course.desk.files("grades");
        let text = course.grade(&[50, 45, 30, 20], "");
        assert!(text.contains("-update-2.csv") && course.desk.files("grades") == before, "{text}");
        assert_eq!(course.rows(""), "ada 50, bob 45, cy 30, dee 20");
        assert_eq!([course.rows("-update-1"), course.rows("-update-2")], ["bob 45, cy 30", "dee 20"]);
    }
}

#[test]
fn scores_without_a_sheet_get_an_update_file() {
    for (course, flags) in Course::on_each_platform().into_iter().zip(["", "--column Grade"]) {
        course.grade(&[50], flags);
        course.grade(&[50, 40], "");
        assert_eq!([course.rows(""), course.rows("-update-1")], ["ada 10, bob 8", "bob 8"]);
    }
}

#[test]
fn a_score_that_was_exported_for_another_assignment_is_not_replaced() {
    let [course, _] = Course::on_each_platform();
    course.grade(&[50], &course.sheet([""; 4]));
    course.desk.write("other.csv", "Student,ID,Section,Lab 2 (72)\nPoints Possible,,,100\nada,1,A,50\n");
    course.grade(&[60], "--sheet other.csv --column 72");
    assert_eq!(course.rows(""), "");
}

#[test]
fn the_import_file_of_an_earlier_release_counts_as_exported() {
    for course in Course::on_each_platform() {
        course.grade(&[50, 40], &course.sheet([""; 4]));
        fs::remove_file(course.desk.path("grades/result-settings.json")).unwrap();
        course.grade(&[55, 45], &course.sheet(["35", "40", "", ""]));
        assert_eq!(course.rows(""), "bob 45");
    }
}

#[test]
fn a_new_sheet_withdraws_the_update_files_of_the_previous_one() {
    for course in Course::on_each_platform() {
        course.grade(&[50, 40], &course.sheet([""; 4]));
        course.grade(&[50, 40, 30], "");
        let text = course.grade(&[50, 45, 30], &course.sheet(["50", "40", "15", ""]));
        assert_eq!(course.rows(""), "ada 50, bob 45");
        assert!(!text.contains("import only the updates"), "{text}");
        let update = course.desk.path(&format!("grades/{}-update-1.csv", course.platform));
        assert!(!update.exists(), "it would replace cy's 15");
    }
}

#[test]
fn a_replaced_grade_is_in_an_update_file_and_the_consent_is_for_that_score() {
    for course in Course::on_each_platform() {
        course.grade(&[50], &course.sheet([""; 4]));
        course.grade(&[50], &course.sheet(["35", "", "", ""]));
        course.grade(&[50], "--replace-grades");
        assert_eq!(course.rows("-update-1"), "ada 50");
        course.grade(&[55], "");
        assert_eq!(course.rows(""), "");
    }
}

#[test]
fn an_imported_grade_that_someone_has_cleared_stays_empty() {
    for course in Course::on_each_platform() {
        course.grade(&[50, 40], &course.sheet([""; 4]));
        course.grade(&[50, 40], &course.sheet(["50", "", "", ""]));
        let text = course.grade(&[50, 40], &course.sheet([""; 4]));
        assert_eq!(course.rows(""), "bob 40");
        assert!(text.contains("ada (1) has an empty cell, not 50"), "{text}");
    }
}

#[test]
fn scaled_scores_do_not_become_unscaled_when_the_settings_are_lost() {
    for course in Course::on_each_platform() {
        course.grade(&[50], &course.sheet([""; 4]));
        fs::remove_file(course.desk.path("grades/result-settings.json")).unwrap();
        assert!(course.grade(&[50, 40], "").contains("--sheet"));
        assert_eq!(course.rows(""), "ada 50");
    }
}
